namespace Pryvd.Model.Components;

/// <summary>
/// A folder or file next to the component file that reaches the nodes like an artifact. A container sees it read-only, unless
/// <paramref name="Mount"/> is one of its data folders, in which case the files are copied into that folder.
/// </summary>
/// <param name="Source">The name of the folder or file, for display.</param>
/// <param name="Mount">The path in the container.</param>
/// <param name="Sha256">The hash of the tar archive.</param>
/// <param name="Size">The size of the archive in bytes.</param>
public sealed record BundleSpec(string Source, string Mount, string Sha256, long Size)
{
    /// <summary>The name of the archive's top entry, which is the folder or the file.</summary>
    public const string RootEntry = "content";

    public ArtifactRef Artifact => new(Sha256, Size, ArtifactFormat.File, Source);
}
