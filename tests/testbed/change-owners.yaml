# Values of the chart for the testbed, whose API servers have OwnerReferencesPermissionEnforcement.
rbac: {changeOwners: true}
