using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Updates components and instances together, because they depend on each other. An old spec is kept as long as an instance uses
/// it.
/// </summary>
internal sealed partial class StateTransaction
{
    /// <summary>Stores a component. Its previous spec is kept while any instance still uses it.</summary>
    public void Put(Component component)
    {
        var old = State.Running.Components.GetValueOrDefault(component.Name);
        Put(Tables.Components, component);
        this.UpdateAddresses(AddressKeys.For(old), AddressKeys.For(component));
        if (old is not null && old.Version != component.Version && IsInUse(old.Name, old.Version))
        {
            _changes.Put(Tables.Specs, SpecRow.Key(old.Name, old.Version), SpecRow.Write(old.Spec), isNew: true);
        }

        Remove(Tables.DeletedComponents, State.Running.Deleted.GetValueOrDefault(component.Name));
    }

    /// <summary>Removes a component that has no assignments.</summary>
    /// <param name="deleted">The tombstone that replaces the component.</param>
    public void Remove(Component component, DeletedComponent deleted)
    {
        Remove(Tables.Components, component);
        this.UpdateAddresses(AddressKeys.For(component), []);
        Put(Tables.DeletedComponents, deleted);
    }

    public void RemoveVersions(string component)
    {
        foreach (var item in State.Running.Versions.ForComponent(component))
        {
            Remove(Tables.ComponentVersions, item);
        }
    }

    /// <summary>Stores the spec of an assignment that is about to bring back an earlier version.</summary>
    public void KeepSpec(Assignment item)
    {
        var component = item.Instance.Component;
        if (State.Running.Components[component].Version != item.SpecVersion && !IsInUse(component, item.SpecVersion))
        {
            _changes.Put(Tables.Specs, SpecRow.Key(component, item.SpecVersion), SpecRow.Write(item.Spec), isNew: false);
        }
    }

    public void Put(Assignment item)
    {
        var old = State.Running.Assignments.Find(item.Instance);
        item = PartStops.Follow(State.Running, old, item);
        State = State with { Running = State.Running with { Assignments = State.Running.Assignments.Put(item) } };
        _changes.Put(Tables.Assignments, item.Instance.ToString(), AssignmentRow.Write(item), isNew: false);
        this.UpdateAddresses(AddressKeys.For(old), AddressKeys.For(item));
        if (old is not null && old.SpecVersion != item.SpecVersion)
        {
            RemoveSpecIfUnused(old);
        }
    }

    public void Remove(Assignment item)
    {
        State = State with { Running = State.Running with { Assignments = State.Running.Assignments.Remove(item.Instance) } };
        _changes.Delete(Tables.Assignments, item.Instance.ToString());
        this.UpdateAddresses(AddressKeys.For(item), []);
        RemoveSpecIfUnused(item);
    }

    public void RemoveStatus(InstanceId instance) =>
        Remove(Tables.InstanceStatuses, State.Running.Statuses.GetValueOrDefault(instance));

    /// <summary>Removes the grace period that was recorded for a planned stop of the node, if there is one.</summary>
    public void RemoveGrace(NodeId node)
    {
        if (State.Running.Graces.TryGetValue(node, out var graceMs))
        {
            Remove(Tables.Graces, KeyValuePair.Create(node, graceMs));
        }
    }

    private bool IsInUse(string component, long version) =>
        State.Running.Assignments.ForComponent(component).Any(item => item.SpecVersion == version);

    private void RemoveSpecIfUnused(Assignment item)
    {
        var component = item.Instance.Component;
        if (
            State.Running.Components.GetValueOrDefault(component)?.Version != item.SpecVersion
            && !IsInUse(component, item.SpecVersion)
        )
        {
            _changes.Delete(Tables.Specs, SpecRow.Key(component, item.SpecVersion));
        }
    }
}
