namespace Pryvd.Model.Components;

/// <summary>An instance has left a failed node, for its standby or for another replica.</summary>
/// <param name="From">The name of the failed node.</param>
/// <param name="AtMs">The cluster time of the takeover.</param>
/// <param name="Cause">Completes "because".</param>
/// <param name="Loss">A sentence without a period that says which writes are lost.</param>
internal sealed record FailoverRecord(InstanceId Instance, string From, string To, long AtMs, string Cause, string Loss)
{
    /// <summary>When the instance began to serve on its new node, or null if it has not.</summary>
    public long? ServingMs { get; init; }
}
