---
breaking_changes:
  - filters - ``answer``, ``answers`` and ``one_of`` are now ``survey_text``, ``survey_list`` and ``survey_choice``.
  - filters - ``failure`` is internal, and is now ``runbook_failure``. ``prepare``, ``decide``, ``restored``, ``accounts``,
    ``connection``, ``conclude``, ``summarize``, ``report``, ``report_lines`` and ``report_markdown`` are gone.
