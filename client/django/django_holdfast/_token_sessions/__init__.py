"""Sessions with a token. ``services`` and ``middleware`` are their public side."""
