package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestEmptyValue_IsRejectedOrNamed(t *testing.T) {
	const plain = ": must not be empty: omit it if you want a backup in plain text"
	_, sendBackup := fakeSave(t)
	for _, c := range []struct {
		variable, command string
		code              int
		says              string
	}{
		{"", "snapshot save - --encrypt-to=", exitUsage, "--encrypt-to" + plain},
		{"", "snapshot save - --encrypt-to=,", exitUsage, "--encrypt-to" + plain},
		{"", "snapshot download newest - --encrypt-to=''", exitUsage, "--encrypt-to" + plain},
		{"HOLDFAST_ENCRYPT_TO=", "snapshot save -", exitUsage, "HOLDFAST_ENCRYPT_TO" + plain},
		{"HOLDFAST_TENANT=", "keys create --role service --name shop", exitUsage, "HOLDFAST_TENANT: must not be empty"},
		{"HOLDFAST_TENANT_ID=", "sessions revoke-all --yes", exitUsage, "HOLDFAST_TENANT_ID: must not be empty"},
		{"HOLDFAST_DRY_RUN=", "cluster promote n2", exitDone, "HOLDFAST_DRY_RUN is empty, so it has no effect"},
		{"", "sessions list --user-id= --tenant-id acme", exitUsage, "--user-id: must not be empty"},
		{"", "sessions list --tenant-id=\x1b", exitUsage, "--tenant-id: must not be empty"},
		{"", "sessions list --tenant-id acme --address=", exitUsage, "--address: must not be empty"},
		{"", "sessions list --tenant-id acme --device=", exitUsage, "--device: must not be empty"},
		{"", "sessions list ada --device= --label=", exitDone, "--label is empty, so it has no effect"},
		{"", "sessions list ada --tenant=", exitUsage, "--tenant: must not be empty"},
		{"", "sessions history ada --tenant-id=", exitUsage, "--tenant-id: must not be empty"},
		{"HOLDFAST_TENANT_ID=", "sessions history ada", exitDone, "HOLDFAST_TENANT_ID is empty, so it has no effect"},
		{"", "sessions revoke-user ada --tenant-id=\uFEFF\r", exitUsage, "--tenant-id: must not be empty"},
		{"HOLDFAST_TENANT_ID=", "sessions revoke-user ada", exitUsage, "HOLDFAST_TENANT_ID: must not be empty"},
		{"", "sessions list ada --email=", exitUsage, "--email: must not be empty"},
		{"HOLDFAST_TENANT_ID=", "sessions list --user-id ada", exitDone, "HOLDFAST_TENANT_ID is empty, so it has no effect"},
		{"HOLDFAST_TENANT_ID=", "sessions list --email ada@example.com", exitDone, "HOLDFAST_TENANT_ID is empty, so it has no effect"},
		{"HOLDFAST_TENANT_ID=", "sessions erase-user ada --yes", exitUsage, "HOLDFAST_TENANT_ID: must not be empty"},
		{"", "events --user-id ada --type= --session-id= --by-key=", exitDone, "--type is empty, so it has no effect"},
		{"", "sessions list \r", exitFailed, "the user ID is empty"},
		{"HOLDFAST_NAMESPACES=", "sessions erase-user ada --yes", exitUsage, "HOLDFAST_NAMESPACES: must not be empty"},
		{"", "events --user-id=\r", exitUsage, "--user-id: must not be empty"},
		{"", "events --session-id=", exitUsage, "--session-id: must not be empty"},
		{"", "events --by-key=", exitUsage, "--by-key: must not be empty"},
		{"", "events --type=", exitUsage, "--type: must not be empty"},
		{"", "audit --by-key=", exitUsage, "--by-key: must not be empty"},
		{"", "audit --action=", exitUsage, "--action: must not be empty"},
		{"", "webhooks create https://hook.example --events=", exitUsage, "--events: must not be empty"},
		{"", "migrate redis --overwrite --match=", exitUsage, "--match: must not be empty"},
		{"", "keys revoke shop --keys-file=", exitUsage, "keys-file: must not be empty"},
		{"", "keys create --role operator --name ops --keys-file=", exitUsage, "keys-file: must not be empty"},
		{"HOLDFAST_KEYS_FILE=", "keys list", exitDone, "HOLDFAST_KEYS_FILE is empty, so it has no effect"},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/cluster/snapshot" {
				sendBackup(w, r)
				return
			}
			responding(http.StatusOK, "{}")(w, r)
		}))
		code, _, errs := holdfast(t, []string{"HOLDFAST_KEY=hfo_secret", "HOLDFAST_ADDR=" + node.URL, c.variable}, strings.Split(c.command, " ")...)
		node.Close()
		if code != c.code || !strings.Contains(errs, c.says) {
			t.Errorf("%s %s: %d %s", c.variable, c.command, code, errs)
		}
	}
}

func TestEmptyResult_IsNamedInTheLastLine(t *testing.T) {
	for command, want := range map[string]string{
		"snapshot list":        "no running node has a backup in its --snapshot-dir\n",
		"webhooks list":        "there are no webhooks\n",
		"webhooks failed wh_1": "no events were given up; holdfast webhooks get shows whether some are waiting\n",
	} {
		if code, _, errs := verbAgainst(t, responding(http.StatusOK, "{}"), strings.Fields(command)...); code != exitDone || errs != want {
			t.Errorf("%s: %d %q", command, code, errs)
		}
	}
}
