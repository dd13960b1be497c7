/** The method of gRPC's health service, with its messages as bytes. */
const asIs = (bytes) => bytes;

export const healthCheck = {
  path: '/grpc.health.v1.Health/Check',
  requestStream: false,
  responseStream: false,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
};
