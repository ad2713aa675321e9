using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>An API request that starts an operation.</summary>
/// <param name="Method">Full name of the RPC method.</param>
/// <param name="Cause">The cause shown in the history if the caller provides no reason.</param>
/// <param name="Subject">Returns the name of the affected object for the audit log, and rejects malformed requests.</param>
/// <param name="CreateJob">Creates the job on the leader, and rejects requests that the current state does not allow.</param>
internal sealed record OperationRequest<T>(
    string Method,
    string Cause,
    Func<T, string> Subject,
    Func<ClusterState, T, Job> CreateJob
);
