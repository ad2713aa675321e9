namespace Pryvd.Specs.Compose;

/// <summary>A deployed project whose data the imported one would share under docker compose.</summary>
internal sealed record OtherProject(string Name, ProjectRecord Record)
{
    /// <param name="source">A key as in <see cref="ProjectRecord.Sources"/>, but with an absolute path.</param>
    /// <param name="machine">The machine of that path. A path in a project's folder is shared only on the same one.</param>
    /// <param name="orBelow">Whether data in a subfolder of the source counts too.</param>
    public bool Writes(string source, string machine, bool orBelow) =>
        Record
            .Sources.Where(item => item.Value.IsWritten && (!item.Key.StartsWith('.') || Record.Machine == machine))
            .Select(item => item.Key.StartsWith('.') ? ProjectPath.Clean($"{Record.Folder}/{item.Key}") : item.Key)
            .Any(own =>
                own == source
                || (own != Record.Folder && ProjectPath.IsBelow(source, own))
                || (orBelow && ProjectPath.IsBelow(own, source))
            );
}
