export const SCRIPT_DIFFERENCES = [];
export const CLUSTER_DIFFERENCES = [];
