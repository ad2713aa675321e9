namespace Pryvd.Model.Components;

/// <summary>A volume whose files are outside the instance's data folder, so that no standby, backup or move has them.</summary>
/// <param name="Name">The name of its folder. A volume has the same name as a cache and as data.</param>
/// <param name="Target">The path in the container.</param>
public sealed record CacheMount(string Name, string Target, bool IsReadOnly)
{
    /// <param name="settings">The valid <see cref="ProcessSpec.Container"/> settings of one container.</param>
    public static IEnumerable<CacheMount> AllIn(IReadOnlyDictionary<string, IReadOnlyList<string>> settings) =>
        from text in settings.GetValueOrDefault(ContainerSettings.Caches, [])
        let fields = text.Split(':')
        where fields.Length > 1
        select new CacheMount(fields[0], fields[1], IsReadOnly: fields.Length > 2);

    public override string ToString() => $"{Name}:{Target}{(IsReadOnly ? ":ro" : "")}";
}
