namespace Pryvd.Model.Components;

/// <summary>Validation of rendered files.</summary>
public static partial class SpecRules
{
    private static IEnumerable<SpecError> Files(ComponentSpec spec, bool hasVars)
    {
        if (spec.Files.Count > SpecLimits.Files)
        {
            yield return TooMany("files", spec.Files.Count, SpecLimits.Files);
        }

        for (var i = 0; i < spec.Files.Count; i++)
        {
            var file = spec.Files[i];
            if (!IsFilePath(file.Path))
            {
                yield return new SpecError(
                    $"files[{i}].path",
                    $"'{Clip.To(file.Path, 64)}' is not a valid path in the instance's folder of files; use names of "
                        + "letters, digits and ._- joined by /, such as conf.d/site.conf, not ending in .tmp"
                );
            }
            else if (spec.Files.Take(i).Any(other => IsWithin(other.Path, file.Path) || IsWithin(file.Path, other.Path)))
            {
                yield return new SpecError(
                    $"files[{i}].path",
                    $"{file.Path} is listed twice, or would be both a file and a folder; give each file its own path"
                );
            }

            if (
                file.Mount.Length > 0
                && (spec.Image is null || !IsFolderPath(file.Mount) || spec.Files.Take(i).Any(other => other.Mount == file.Mount))
            )
            {
                yield return new SpecError(
                    $"files[{i}].mount",
                    $"'{Clip.To(file.Mount, 64)}' is not a valid, unique path in a container; give an absolute path in "
                        + "the container, such as /etc/nginx/nginx.conf"
                );
            }

            if (file.IsWritten && (file.Mount.Length > 0 || !spec.Folders.Values.Contains(file.Path, StringComparer.Ordinal)))
            {
                yield return new SpecError(
                    $"files[{i}].written",
                    $"a file that the program writes to must be stored as data: list it under 'data', as {{ "
                        + $"{Clip.To(file.Path, 64)}: /PATH/IN/THE/CONTAINER }}, and remove 'mount'"
                );
            }

            if (file.Owner is { } owner && !IsUserName(owner))
            {
                yield return new SpecError($"files[{i}].owner", $"'{Clip.To(owner, 64)}' is not a valid user name");
            }

            if ((file.Uid ?? file.Gid) is not null && (spec.Image is null || file.IsWritten))
            {
                yield return new SpecError(
                    $"files[{i}].{(file.Uid is null ? "gid" : "uid")}",
                    "'uid' and 'gid' apply only to a container's read-only files; for a process, name the user under 'owner'"
                );
            }

            foreach (var error in OnChange(spec, file, $"files[{i}].on_change", hasVars))
            {
                yield return error;
            }
        }
    }

    private static IEnumerable<SpecError> OnChange(ComponentSpec spec, FileSpec file, string path, bool hasVars)
    {
        if (
            file.OnChange == FileChange.Signal
            && (file.Signal == "SIGKILL" || !Signals.Contains(file.Signal, StringComparer.Ordinal))
        )
        {
            yield return new SpecError(
                $"{path}.signal",
                $"'{Clip.To(file.Signal, 64)}' is not a valid reload signal; use one of {string.Join(", ", Signals.Where(signal => signal != "SIGKILL"))}"
            );
        }

        if (file.OnChange == FileChange.Command)
        {
            foreach (
                var error in Command(
                    spec,
                    $"{path}.command",
                    file.Command,
                    VariablesOfInstance(spec).Concat(spec.Environment.Keys),
                    hasVars
                )
            )
            {
                yield return error;
            }
        }
    }

    private static bool IsFilePath(string path) =>
        path.Length <= SpecLimits.FileNameCharacters
        && !path.EndsWith(".tmp", StringComparison.Ordinal)
        && path.Split('/').All(part => Names.IsName(part) && part is not ("." or ".."));

    private static bool IsWithin(string folder, string path) =>
        path == folder || path.StartsWith(folder + "/", StringComparison.Ordinal);

    private static bool IsUserName(string user) => Names.IsName(user) && user[0] is not ('-' or '.');
}
