namespace Pryvd.Model.Components;

/// <summary>
/// A folder or file next to the component file that is shipped to the nodes. It is mounted read-only in the container. If
/// <paramref name="Mount"/> is one of the container's data folders, the files are copied there instead.
/// </summary>
/// <param name="Source">The name of the folder or file, for display.</param>
/// <param name="Mount">The path in the container.</param>
/// <param name="Sha256">The hash of the tar archive.</param>
/// <param name="Size">The size of the archive in bytes.</param>
public sealed record BundleSpec(string Source, string Mount, string Sha256, long Size)
{
    /// <summary>The name under which the bundled folder or file is stored at the top level of the archive.</summary>
    public const string RootEntry = "content";

    /// <summary>An optional entry beside it: a JSON object whose keys are the paths that are left out, but not deleted.</summary>
    internal const string KeptEntry = "kept";

    /// <summary>The hash of a complete archive, if this one holds only what differs from it. See <see cref="BundleLayer"/>.</summary>
    public string BaseSha256 { get; init; } = "";

    public long BaseSize { get; init; }

    public ArtifactRef Artifact => new(Sha256, Size, ArtifactFormat.File, Source);

    internal bool HasBase => BaseSha256.Length > 0;

    internal IEnumerable<ArtifactRef> Artifacts =>
        HasBase ? [Artifact, new ArtifactRef(BaseSha256, BaseSize, ArtifactFormat.File, Source)] : [Artifact];
}
