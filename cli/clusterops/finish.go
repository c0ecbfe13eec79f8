package clusterops

import (
	"context"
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
	return done, err
}
