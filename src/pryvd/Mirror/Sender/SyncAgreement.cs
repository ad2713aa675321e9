using Pryvd.Mirror.Control;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Decides whether the sender may confirm a flush without its standby. It may only while the cluster says that the standby may
/// lack writes, and no request to the contrary can still be accepted. This class has no clock and no I/O.
/// </summary>
internal sealed class SyncAgreement(long stream)
{
    /// <summary>The highest epoch at which this sender has asked to be in sync. Such a request may arrive at any later time.</summary>
    private long _claimedEpoch = -1;

    /// <summary>The highest epoch at which this sender has asked for a gated record.</summary>
    private long _gatedEpoch = -1;

    /// <summary>Whether the cluster may take the project to be behind the gate, now or after a delayed request.</summary>
    public bool MayCountAsGated => Record is { } record && (record.IsGated == true || record.Epoch <= _gatedEpoch);

    /// <summary>The cluster's record as last seen, which may be outdated.</summary>
    public SyncRecord? Record { get; set; }

    /// <summary>
    /// Whether no other standby than that of the record can be in sync. An outdated record may name a previous standby, whose
    /// acknowledgements must confirm nothing.
    /// </summary>
    public bool IsStandbyCertain => Record is { } record && record.Stream == stream && record.Epoch >= _claimedEpoch;

    public bool MayContinueAlone => HasLeftSync && !Record!.IsIntact;

    /// <summary>A record of an earlier sender does not count, because that sender's last request is unknown.</summary>
    private bool HasLeftSync => Record is { InSync: false } record && record.Stream == stream && record.Epoch > _claimedEpoch;

    /// <summary>Returns the record to ask for, with the epoch that it replaces. Returns null if the present one is right.</summary>
    /// <param name="hasAllFlushes">Whether the standby is connected, and has flushed everything that was confirmed without it.</param>
    /// <param name="mustLeave">Whether the standby must not stay in sync, for example because a write has waited too long.</param>
    /// <param name="mustContinueAlone">Whether a write is about to be confirmed without the standby, once that has left sync.</param>
    /// <param name="isGated">Whether the project tells nobody of a write before the standby has received it.</param>
    public SyncRecord? NextRequest(bool hasAllFlushes, bool mustLeave, bool mustContinueAlone, bool isGated)
    {
        if (Record is not { } record)
        {
            return null;
        }

        if (hasAllFlushes && !mustLeave && IsStandbyCertain)
        {
            _claimedEpoch = record.Epoch;
            var isRight = record.InSync && (isGated ? record.IsGated == true : !MayCountAsGated);
            return isRight ? null : Request(record, inSync: true, isIntact: false, isGated);
        }

        // An absent standby stays in sync for as long as nothing is written.
        var needsRelease = record.InSync ? mustLeave : !HasLeftSync || (record.IsIntact && mustContinueAlone);
        var staysIntact = (record.InSync || record.IsIntact) && !mustContinueAlone;
        return needsRelease
            ? Request(record, inSync: false, staysIntact, isGated && staysIntact && record.IsGated == true)
            : null;
    }

    private SyncRecord Request(SyncRecord replaced, bool inSync, bool isIntact, bool isGated)
    {
        _gatedEpoch = isGated ? replaced.Epoch : _gatedEpoch;
        return new SyncRecord(replaced.Epoch, stream, inSync) { IsIntact = isIntact, IsGated = isGated };
    }
}
