package clusterops

import (
	"context"
	"fmt"
	"net/http"

	"github.com/holdfastdb/holdfast/cli/remote"
)

// Finished is the response to a request to finish an upgrade.
type Finished struct {
	FeatureLevel uint16 `json:"feature_level"`
}

// FinishUpgrade raises the cluster's feature level to that of its members' release.
func FinishUpgrade(ctx context.Context, r *remote.Remote) (done Finished, err error) {
	err = r.Ask(ctx, http.MethodPost, "/cluster/finish-upgrade/", &done)
	if remote.IsNotFound(err) {
		err = fmt.Errorf("the upgrade isn't finished, because this node runs an older release: upgrade every node first: %w", err)
	}
	return done, err
}
