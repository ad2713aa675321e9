using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>
/// The one-off containers that sessions on this node ask the agent to run. The table is not stored, so the agent of a
/// restarted daemon removes them.
/// </summary>
internal sealed class OneOffTable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<InstanceId, Entry> _entries = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns the containers that should run, and a task that completes when they change.</summary>
    public (IReadOnlyList<Assignment> Wanted, Task Changed) Read()
    {
        lock (_gate)
        {
            return ([.. _entries.Values.Where(entry => entry.IsWanted).Select(entry => entry.Assignment)], _changed.Task);
        }
    }

    /// <summary>Lists the instances that have a container, so that planned work can wait for it.</summary>
    public IEnumerable<HomeRecord> Reports() =>
        Read().Wanted.Select(item => new HomeRecord { Component = item.Instance.Component, Ordinal = item.Instance.Number });

    /// <exception cref="Grpc.Core.RpcException">The instance has too many one-off containers, or its namespace too little memory.</exception>
    public Assignment Add(Model.ClusterState state, Assignment parent, PartSpec service, long sequence)
    {
        lock (_gate)
        {
            var name = OneOffs.Names.FirstOrDefault(name => !_entries.ContainsKey(parent.Instance with { Part = name }))
                ?? throw Errors.Conflict(
                    $"{parent.Instance} already has {OneOffs.Names.Count} one-off containers, which is the limit. "
                        + "Wait until one has ended."
                );
            var assignment = OneOffs.Create(parent, service, name, sequence);
            var others = _entries.Values.Where(entry => entry.IsWanted).Select(entry => entry.Assignment);
            if (NamespaceMemory.FindExcess(state, assignment, others) is { } excess)
            {
                throw Errors.Conflict($"No container was started for {assignment.Owner}, because {excess}.");
            }

            _entries[assignment.Instance] = new Entry(assignment);
            Signal();
            return assignment;
        }
    }

    /// <summary>Has the container removed. Its name is free again once the agent has forgotten it.</summary>
    public void Remove(Assignment oneOff)
    {
        lock (_gate)
        {
            _entries[oneOff.Instance].IsWanted = false;
            Signal();
        }
    }

    /// <summary>Returns null while the agent does not run the container.</summary>
    public InstanceRuntime? StateOf(Assignment oneOff)
    {
        lock (_gate)
        {
            var runtime = _entries[oneOff.Instance].Runtime;
            return ReferenceEquals(runtime?.Assignment, oneOff) ? runtime : null;
        }
    }

    /// <summary>Called by the agent's loop after each step.</summary>
    public void Observe(AgentCore core)
    {
        lock (_gate)
        {
            foreach (var (id, entry) in _entries)
            {
                entry.Runtime = core.Find(id);
                if (entry is { IsWanted: false, Runtime: null })
                {
                    _entries.Remove(id);
                }
            }
        }
    }

    private void Signal()
    {
        _changed.SetResult();
        _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class Entry(Assignment assignment)
    {
        public Assignment Assignment => assignment;

        public bool IsWanted { get; set; } = true;

        public InstanceRuntime? Runtime { get; set; }
    }
}
