---
quick: []
