---
common_done: {}
