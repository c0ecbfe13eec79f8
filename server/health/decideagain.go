package health

// DecideAgain lists the security decisions that a cluster forgets when it goes back to an earlier time.
func DecideAgain(since string) string {
	return "The cluster doesn't know what was decided after " + since + `. Decide it again:
     Logouts          holdfast sessions revoke-user USER, or, if you don't know whose: holdfast sessions revoke-all
     Erased users     holdfast sessions erase-user USER
     Revoked keys     check holdfast keys list, then: holdfast keys revoke NAME
     Webhooks         they are disabled: check holdfast webhooks list, and rotate each secret before you enable one
     Removed nodes    any node with the cluster key can join, so keep them stopped, or: holdfast cluster-key rotate
     Roles and plans  in the data of sessions, items, and Redis values: have your application write them again`
}
