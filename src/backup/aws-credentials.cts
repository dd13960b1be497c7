/**
 * AWS's credential providers. Packages carry them joined into this file, in the versions of the lock file, because newer
 * versions drop Node 20.
 */
export = require('@aws-sdk/credential-provider-node');
