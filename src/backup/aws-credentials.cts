/**
 * AWS's credential providers. Release packages bundle the locked versions into this file, because newer versions drop
 * Node 20.
 */
export = require('@aws-sdk/credential-provider-node');
