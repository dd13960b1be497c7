// Proves: `resolveGrpc` accepts the real `@grpc/grpc-js` under `strict`. `run.js` type-checks this file.
import * as current from '@grpc/grpc-js';
import * as old from 'grpc-js-before-1.14';
import { connect } from '../../../dist/client/index.js';
import { resolveGrpc } from '../../../dist/recipes/index.js';

resolveGrpc(current, connect('localhost:2379'));
resolveGrpc(old, connect('localhost:2379'));
