namespace Simulation.Data;

/// <summary>The data that an instance should have, derived only from its writes and from the decisions of people.</summary>
internal sealed class InstanceModel
{
    public WriteHistory History { get; } = new();

    public Branch Current { get; set; }

    /// <summary>While a restore is undecided, the instance may start with the restored data or with the previous data.</summary>
    public List<Alternative> Alternatives { get; } = [];

    /// <summary>The last write of each branch that a person replaced.</summary>
    public List<int> Replaced { get; } = [];

    /// <summary>Since the last write, a fault has destroyed or hidden a disk with data of the instance.</summary>
    public bool HasLostDisk { get; set; }

    /// <summary>A person agreed that older versions meet data up to this format.</summary>
    public int AcceptedFormat { get; set; }

    /// <summary>A person has asked for the data from before the update, and it has not come back yet.</summary>
    public bool IsRollbackRequested { get; set; }

    /// <summary>The machine on which the program crashed at its last start; null if it ran.</summary>
    public DataMachine? CrashedOn { get; set; }

    public int LastAcknowledged { get; set; }

    public long LastAcknowledgedMs { get; set; }

    /// <summary>Since when nothing but a job has kept a failover from starting; null if that is not so.</summary>
    public long? FailoverBlockedSinceMs { get; set; }

    /// <summary>Since when a standby that is in sync could have taken over; null if that is not so.</summary>
    public long? TakeOverDueSinceMs { get; set; }

    /// <summary>Since when the program has refused writes although no job works on it; null if that is not so.</summary>
    public long? FrozenSinceMs { get; set; }

    public IEnumerable<Branch> Branches => Alternatives.Select(item => item.Branch).Prepend(Current);

    public bool IsOn(Branch branch, int copy) => History.Contains(branch.Head, copy) && History.Contains(copy, branch.Base);

    /// <summary>A person has given the instance this data.</summary>
    public void Replace(int copy)
    {
        Replaced.AddRange(Branches.Select(branch => branch.Head));
        Alternatives.Clear();
        Current = new Branch(copy, copy);
    }
}

/// <param name="Base">The data that a person last chose for the instance; 0 at first.</param>
/// <param name="Head">The last write.</param>
internal readonly record struct Branch(int Base, int Head);

/// <param name="Job">The restore job.</param>
/// <param name="IsRestored">True for the data that the job brought, false for the data that it replaced.</param>
internal sealed record Alternative(Branch Branch, long Job, bool IsRestored);
