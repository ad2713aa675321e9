using Pryvd.Model.Components;

namespace Pryvd.Guard.Units;

/// <summary>
/// Builds systemd unit names, such as pryvd-core-0.service in pryvd.slice. An instance always gets the same name, so systemd
/// never runs it twice. With a non-default data folder, the names include a unique id, so that two clusters on one machine do not
/// collide.
/// </summary>
internal sealed class UnitNames
{
    private const string Service = ".service";

    private readonly string _prefix;

    private UnitNames(string prefix) => _prefix = prefix;

    public string Slice => _prefix + ".slice";

    public static UnitNames For(GuardFolder folder) =>
        new(folder == GuardFolder.In(GuardOptions.DefaultDataDir) ? "pryvd" : "pryvd_" + folder.GetOrCreateMarker());

    /// <summary>Returns the unit name of an instance. The instance number comes last, which makes the name unique.</summary>
    public string Unit(string component, int number) => Container(component, number) + Service;

    /// <summary>Returns the instance id, such as core/0, or an empty string if the unit does not belong to an instance.</summary>
    public string InstanceOf(string unit)
    {
        var name =
            unit.StartsWith(_prefix + "-", StringComparison.Ordinal) && unit.EndsWith(Service, StringComparison.Ordinal)
                ? unit[(_prefix.Length + 1)..^Service.Length]
                : "";
        return name.LastIndexOf('-') is > 0 and var end ? $"{name[..end]}/{name[(end + 1)..]}" : "";
    }

    /// <summary>Returns the name of an instance's container, such as pryvd-core-0.</summary>
    public string Container(string component, int number) =>
        $"{_prefix}-{component}-{InstanceId.FromNumber(component, number).Suffix}";

    /// <summary>Returns the container name of an instance or of one of its services, such as pryvd-core-0-db.</summary>
    public string Container(InstanceId instance) =>
        $"{Container(instance.Component, instance.Number)}{(instance.Part.Length > 0 ? $"-{instance.Part}" : "")}";
}
