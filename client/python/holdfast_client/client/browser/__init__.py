"""The rules for browsers, which are the same in every web framework."""
