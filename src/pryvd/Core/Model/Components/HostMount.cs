namespace Pryvd.Model.Components;

/// <summary>A path of the node that a container mounts, or a device of the node that it may use.</summary>
/// <param name="Options">Separated by commas, such as <c>ro,rslave</c>. For a device, its permissions. Empty for none.</param>
public sealed record HostMount(string Source, string Target, string Options)
{
    public const string ReadOnly = "ro";

    public bool IsReadOnly => Options.Split(',').Contains(ReadOnly);

    /// <summary>The mount propagation, such as <c>rslave</c>, or null.</summary>
    public string? Propagation => Array.Find(Options.Split(','), option => option is not ("" or ReadOnly));

    /// <param name="settings">The <see cref="ProcessSpec.Container"/> settings of one container.</param>
    public static IEnumerable<HostMount> AllIn(IReadOnlyDictionary<string, IReadOnlyList<string>> settings) =>
        settings.GetValueOrDefault(ContainerSettings.Machine, []).Select(Parse);

    /// <summary>Reads the stored form, SOURCE[:TARGET[:OPTIONS]].</summary>
    public static HostMount Parse(string text)
    {
        var fields = text.Split(':', 3);
        return new HostMount(fields[0], fields.ElementAtOrDefault(1) ?? fields[0], fields.ElementAtOrDefault(2) ?? "");
    }

    public override string ToString() => Options.Length > 0 ? $"{Source}:{Target}:{Options}" : $"{Source}:{Target}";
}
