"""What a browser gets while no node can respond. It never says that the user is logged in, because no node can tell."""

UNAVAILABLE = "The session store is unavailable. Try again."

OUTAGE_PAGE = """<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><title>One moment</title>
<p>The session store is unavailable. Reload this page to try again.
If you were logging out, you may still be logged in.</p>
<p><a href="/">Back to the site</a></p></html>"""
