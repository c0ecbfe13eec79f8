package differential

import (
	"slices"
	"testing"
)

// password changes the password of the logged-in user as Django's own view does. The new hash logs out all other devices.
var password = call{name: "password", effects: changesKey | revokes}

func TestDifferential_Django(t *testing.T) {
	framework{
		start: func(t *testing.T, s settings) string {
			env := []string{"PYTHONPATH=../../../../../client/django", "PYTHONDONTWRITEBYTECODE=1"}
			return s.run(t, "apps", env, tool(t, "gunicorn"), "--bind", "$HOST:$PORT", "--threads", "24", "django_app:app")
		},
		calls: []call{write, save, reload, rekey, remove, login, loginOther, logout, endOthers, endAll, password},
		doubleClicks: slices.Concat(
			doubleClick(noCookie, login), doubleClick(guest, login), doubleClick(loggedIn, login),
			doubleClick(loggedIn, rekey),
			doubleClick(loggedIn, password),
			doubleClick(loggedIn, logout, login),
			doubleClick(loggedIn, endAll, logout, login),
			whileKeyIsValid(doubleClick(loggedIn, password, endOthers)),
			whileKeyIsValid(doubleClick(loggedIn, rekey, endOthers)),
			whileKeyIsValid(doubleClick(loggedIn, endOthers, rekey)),
			whileKeyIsValid(doubleClick(loggedIn, endAll, password)),
		),
		differences: []difference{{
			"a replaced key gets no new session for five seconds",
			func(f finding) bool {
				replacesKey := f.program.does(changesKey) || f.program.has(reload) // a save after a reload that finds nothing has a new key
				return f.aspect == oldWrite && f.got == "200 user= note=" && f.want == "200 user= note=late" && replacesKey
			},
		}, {
			"a late save is dropped instead of failing, so the next call runs, and has the effect that it has in any store",
			func(f finding) bool {
				isLate := f.actor == sameBrowser && f.during.does(changesKey)
				return isLate && f.aspect == nextUser && slices.Contains([]string{"pause save rekey", "pause save end-others"}, f.program.String())
			},
		}},
	}.test(t)
}

// whileKeyIsValid returns the double clicks whose second click comes before the key changes. A later one is a guest's, and a real site
// doesn't let a guest end a user's sessions.
func whileKeyIsValid(cases []testCase) []testCase {
	return slices.DeleteFunc(cases, func(c testCase) bool { return c.program.beforePause().does(changesKey) })
}
