---
bugfixes:
  - controller_content - ``controller_content_image`` and ``controller_content_project_url`` must be set. Their defaults named places that nobody owns.
  - assess - before the first backup it says that there are no backups yet, and not that a path is no directory.
  - runbooks - a long line on the terminal keeps its remedy, commands that do not fit are counted, and ``$G`` is explained.
  - runbooks - a log names a wait once, and sentences have the right plural and leave out counts of nothing.
  - reports - the headings of columns with numbers stand over their numbers.
  - README - it says how to install from a checkout, a tarball and a git URL, and its links are relative. The collection is not on Galaxy.
