namespace Pryvd.Model.Components;

/// <summary>Validation of container images and their data paths.</summary>
public static partial class SpecRules
{
    private const string IdPrefix = "sha256:";

    private static IEnumerable<SpecError> Image(ComponentSpec spec, bool isPart = false)
    {
        if (spec.Image is not { } image)
        {
            if (spec.Driver == Driver.Container || spec.Artifact?.Format == ArtifactFormat.Image)
            {
                yield return new SpecError("driver", "a container needs an image; add 'image', or choose another driver");
            }

            yield break;
        }

        if (spec.Driver != Driver.Container || spec.Artifact?.Format != ArtifactFormat.Image)
        {
            yield return new SpecError(
                "driver",
                $"an image runs as a container, but the driver is {spec.Driver.Word()}; remove either 'driver' or 'image'"
            );
        }

        if (
            !image.Id.StartsWith(IdPrefix, StringComparison.Ordinal)
            || image.Id.Length != IdPrefix.Length + 64
            || image.Id.AsSpan(IdPrefix.Length).IndexOfAnyExcept("0123456789abcdef") >= 0
            || image.Name.Length is 0 or > SpecLimits.PathCharacters
        )
        {
            yield return new SpecError(
                "image",
                "an image needs a name, and an id of 'sha256:' followed by 64 lower-case hexadecimal digits"
            );
        }

        if (image.Group is { } group && (spec.User is null || !IsUserName(group)))
        {
            yield return new SpecError(
                "user",
                $"':{Clip.To(group, 64)}' is not a valid group of a user; write USER:GROUP, with names or numbers"
            );
        }

        if (spec.Prepare.Count > 0)
        {
            yield return new SpecError(
                "prepare",
                "'prepare' steps run on the host, where the image's files are not available. Run the steps when the "
                    + "image is built, or in the container's command"
            );
        }

        if (spec.Files.Any(file => file.Owner is not null))
        {
            yield return new SpecError("files", "a container's file has no 'owner'; give its ids under 'uid' and 'gid'");
        }

        if (spec.Hooks.ContainsKey(HookNames.Backup))
        {
            yield return new SpecError(
                $"hooks.{HookNames.Backup}",
                $"a container cannot access the backup folder; pause the container's writes with the '{HookNames.Freeze}' and '{HookNames.Thaw}' hooks instead"
            );
        }

        if (image.Data.Count > SpecLimits.DataPaths || (image.Data.Count == 0 && !isPart))
        {
            yield return new SpecError(
                "data",
                $"a container must have {(isPart ? 0 : 1)} to {SpecLimits.DataPaths} data folders"
            );
        }

        for (var i = 0; i < image.Data.Count; i++)
        {
            if (!IsFolderPath(image.Data[i]) || image.Data.Take(i).Contains(image.Data[i], StringComparer.Ordinal))
            {
                yield return new SpecError(
                    image.Data.Count > 1 ? $"data[{i}]" : "data",
                    $"'{Clip.To(image.Data[i], 64)}' is not a valid, unique folder in the container; give each an absolute path such as /data"
                );
            }
        }
    }

    private static bool IsFolderPath(string path) =>
        path.Length is > 1 and <= SpecLimits.PathCharacters
        && path[0] == '/'
        && path[1..].Split('/').All(part => part is not ("" or "." or ".."))
        && !path.Any(char.IsControl);
}
