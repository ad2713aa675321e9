using System.Collections.Immutable;

namespace Pryvd.Agent.Core;

/// <summary>The properties that release 0.7 made public. pryvd itself uses the transitions of the states behind them.</summary>
public sealed partial record InstanceRuntime
{
    [Obsolete]
    public GrantedLease? Lease
    {
        get => Leases.Granted;
        init => Leases = Leases.Grant(value);
    }

    [Obsolete]
    public InheritedLease? PreviousLease
    {
        get => Leases.Inherited;
        init => Leases = Leases.Inherit(value);
    }

    [Obsolete]
    public long RequestedLeaseEndMs
    {
        get => Leases.RequestedEndMs;
        init => Leases = new(Lease, PreviousLease, value, ListedLeaseEndMs, ShortenedAtMs);
    }

    [Obsolete]
    public long ListedLeaseEndMs
    {
        get => Leases.ListedEndMs;
        init => Leases = Leases.Listed(value);
    }

    [Obsolete]
    public long? ShortenedAtMs
    {
        get => Leases.ShortenedAtMs;
        init => Leases = Leases.Shortened(0, value);
    }

    [Obsolete]
    public string? PendingRole
    {
        get => Role.Pending;
        init => Role = new(value, SyncedRole, RoleChangeFailedRun);
    }

    [Obsolete]
    public string? SyncedRole
    {
        get => Role.Synced;
        init => Role = new(PendingRole, value, RoleChangeFailedRun);
    }

    [Obsolete]
    public long? RoleChangeFailedRun
    {
        get => Role.FailedRun;
        init => Role = new(PendingRole, SyncedRole, value);
    }

    [Obsolete]
    public (long Run, long SinceMs)? HealthySince
    {
        get => StandIn.HealthySince;
        init => StandIn = new(value, ProvenRun, StandInFailure);
    }

    [Obsolete]
    public long? ProvenRun
    {
        get => StandIn.ProvenRun;
        init => StandIn = new(HealthySince, value, StandInFailure);
    }

    [Obsolete]
    public FailedAttempt? StandInFailure
    {
        get => StandIn.Failure;
        init => StandIn = new(HealthySince, ProvenRun, value);
    }

    [Obsolete]
    public bool HasRemovedUsers
    {
        get => DeleteHook.IsNeeded;
        init => DeleteHook = new(value, Deleting, DeleteFailure);
    }

    [Obsolete]
    public long? Deleting
    {
        get => DeleteHook.Run;
        init => DeleteHook = new(HasRemovedUsers, value, DeleteFailure);
    }

    [Obsolete]
    public FailedAttempt? DeleteFailure
    {
        get => DeleteHook.Failure;
        init => DeleteHook = new(HasRemovedUsers, Deleting, value);
    }

    [Obsolete]
    public bool NeedsThaw
    {
        get => ThawHook.IsNeeded;
        init => ThawHook = new(value, Thawing, ThawFailure);
    }

    [Obsolete]
    public long? Thawing
    {
        get => ThawHook.Run;
        init => ThawHook = new(NeedsThaw, value, ThawFailure);
    }

    [Obsolete]
    public FailedAttempt? ThawFailure
    {
        get => ThawHook.Failure;
        init => ThawHook = new(NeedsThaw, Thawing, value);
    }

    [Obsolete]
    public ImmutableHashSet<string>? OpenConnections
    {
        get => Draining?.OpenConnections ?? field;
        init;
    }
}
