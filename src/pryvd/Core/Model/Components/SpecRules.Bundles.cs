namespace Pryvd.Model.Components;

/// <summary>Validates the folders and files that are uploaded with a component (the 'bundles' key).</summary>
public static partial class SpecRules
{
    private static IEnumerable<SpecError> Bundles(ComponentSpec spec)
    {
        if (spec.Bundles.Count > SpecLimits.Files)
        {
            yield return TooMany("bundles", spec.Bundles.Count, SpecLimits.Files);
        }

        if (spec.Bundles.Count > 0 && spec.Image is null)
        {
            yield return new SpecError(
                "bundles",
                "'bundles' (local files to mount) works only for containers; add 'image', or put the files into the artifact"
            );
        }

        var mounts = spec.Files.Select(file => file.Mount).ToHashSet(StringComparer.Ordinal);
        foreach (var (i, bundle) in spec.Bundles.Index())
        {
            if (!IsFolderPath(bundle.Mount) || !mounts.Add(bundle.Mount))
            {
                yield return new SpecError(
                    $"bundles[{i}].mount",
                    $"'{Clip.To(bundle.Mount, 64)}' is not a valid, unique path in a container; give an absolute path such as /html"
                );
            }

            if (
                bundle.Artifacts.Any(archive =>
                    archive.Sha256.Length != 64 || archive.Sha256.AsSpan().ContainsAnyExcept("0123456789abcdef")
                )
            )
            {
                yield return new SpecError($"bundles[{i}].sha256", "sha256 must be 64 lower-case hexadecimal digits");
            }

            if (bundle.Artifacts.Any(archive => archive.Size is < 0 or > SpecLimits.MaxArtifactBytes))
            {
                yield return new SpecError(
                    $"bundles[{i}].source",
                    $"the bundle has {bundle.Size} bytes; at most {SpecLimits.MaxArtifactBytes >> 30} GiB are allowed"
                );
            }
        }
    }
}
