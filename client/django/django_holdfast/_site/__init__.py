"""The site's settings, users, and requests, which all other parts need."""
