"""Imports of existing sessions, for the command ``holdfast_import``."""
