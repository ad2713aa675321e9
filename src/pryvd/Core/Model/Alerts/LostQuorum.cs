using Pryv.V1;

namespace Pryvd.Model.Alerts;

/// <summary>Decides when to mention 'raft recover', which discards the writes that the surviving member lacks.</summary>
internal static class LostQuorum
{
    /// <summary>Whether a node without a leader has a log, and knows of no other cause than a lost majority.</summary>
    public static bool MayNeedRecovery(StatusReply status) =>
        status is { WaitsFor: "", CutOff: "", Denial: "", Role: not "observer", Members.Count: > 0 };
}
