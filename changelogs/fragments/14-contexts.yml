---
bugfixes:
  - all modules - contexts of the ``nats`` command line are found where it looks, in ``XDG_CONFIG_HOME`` or in the home directory of
    the user database. The modules looked in ``HOME``, which can be another one after ``sudo`` or ``become``.
