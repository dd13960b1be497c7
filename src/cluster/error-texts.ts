/** Error texts of etcd's membership package. etcd's server translates them before clients see them. */
export const membershipErrors = {
  memberNotFound: 'membership: ID not found',
  memberNotLearner: 'membership: can only promote a learner member',
  tooManyLearners: 'membership: too many learner members in cluster',
} as const;
