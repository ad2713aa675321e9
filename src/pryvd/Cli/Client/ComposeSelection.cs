using Pryvd.Cli.Parsing;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// The options with which docker compose chooses a project: -f, -p, --profile, --env-file and --project-directory.
/// </summary>
internal sealed record ComposeSelection
{
    private const string OverrideName = "the command line";

    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>The first file, as messages name it.</summary>
    public string MainName => Files[0] == "-" ? "standard input" : Files[0];

    public string? Name { get; init; }

    public IReadOnlyList<string> Profiles { get; init; } = [];

    public IReadOnlyList<string> EnvFiles { get; init; } = [];

    public string? Folder { get; init; }

    /// <summary>The text of a last override file, which stands for options such as --scale.</summary>
    public string? Override { get; init; }

    /// <inheritdoc cref="ComposeEnvironment.EnabledServices"/>
    public IReadOnlyCollection<string> EnabledServices { get; init; } = [];

    /// <summary>
    /// The project's own .env, if the files were found from another folder. The other folder's .env takes precedence.
    /// </summary>
    private IReadOnlyList<string> FallbackEnvFiles { get; init; } = [];

    /// <summary>Fills in the files and the folder as docker compose does.</summary>
    /// <exception cref="CliException">There is no compose file, or a named env file is missing.</exception>
    public ComposeSelection Resolve(string current, Func<string, string?> variable)
    {
        string Full(string path) => Path.GetFullPath(path, current);
        string FolderOf(IReadOnlyList<string> paths) =>
            Path.TrimEndingDirectorySeparator(
                Full(Folder ?? Path.GetDirectoryName(Full(paths.FirstOrDefault(path => path != "-", "-")))!)
            );

        var named = EnvFiles.Count > 0 ? EnvFiles : Split(variable("COMPOSE_ENV_FILES"), ",");
        if (named.FirstOrDefault(path => !File.Exists(Full(path))) is { } missing)
        {
            throw CliException.Failed($"There is no env file {missing}.");
        }

        var usesDefault = named.Count == 0 && variable("COMPOSE_DISABLE_ENV_FILE")?.ToLowerInvariant() is not ("1" or "true");
        var start = FolderOf(Files);
        List<string> envFiles = usesDefault ? [Path.Combine(start, ComposeInterpolator.DefaultFile)] : [.. named.Select(Full)];
        var files = Files.Count > 0 ? Files : FromVariables(envFiles, variable);
        if (files.Count == 0)
        {
            files = [.. FindDefaults(start).Select(path => Path.GetRelativePath(current, path))];
        }

        var folder = FolderOf(files);
        return this with
        {
            Files = files,
            Folder = folder,
            EnvFiles = envFiles,
            FallbackEnvFiles = usesDefault && folder != start ? [ComposeInterpolator.DefaultFile] : [],
        };
    }

    /// <summary>Call this on the result of <see cref="Resolve"/>.</summary>
    public ComposeEnvironment CreateEnvironment(Func<string, string?> variable)
    {
        string? ValueOf(string name) =>
            name switch
            {
                "COMPOSE_PROJECT_NAME" when Name is not null => Name,
                "COMPOSE_PROFILES" when Profiles.Count > 0 => string.Join(',', Profiles),
                _ => variable(name),
            };
        string Relative(string path) => ComposeFolder.ToComposePath(Path.GetRelativePath(Folder!, Path.GetFullPath(path)));

        var local = ComposeFolder.CreateEnvironment(ValueOf, InFolder(Files[0]), Folder!);
        return local with
        {
            File = path => path == OverrideName ? Override : local.File(path),
            OverrideFiles = [.. Files.Skip(1).Select(Relative).Concat(Override is null ? [] : [OverrideName])],
            EnvFiles =
            [
                [.. EnvFiles.Select(Relative)],
                FallbackEnvFiles,
            ],
            EnabledServices = EnabledServices,
        };
    }

    /// <summary>
    /// Returns the path that a compose file would have in the project's folder, to which its paths are relative.
    /// </summary>
    public string InFolder(string file) => Path.GetRelativePath(".", Path.Combine(Folder!, Path.GetFileName(file)));

    private static string[] FromVariables(List<string> envFiles, Func<string, string?> variable)
    {
        var values = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var text in envFiles.Select(path => BoundedText.IfReadable(path, ComposeFolder.MaxBytes) ?? ""))
        {
            foreach (var item in EnvFile.Read(text, variable, before: values))
            {
                values[item.Name] = item.Value;
            }
        }

        string? ValueOf(string name) => variable(name) ?? values.GetValueOrDefault(name);
        var separator = ValueOf("COMPOSE_PATH_SEPARATOR");
        return Split(ValueOf("COMPOSE_FILE"), string.IsNullOrEmpty(separator) ? $"{Path.PathSeparator}" : separator);
    }

    private static List<string> FindDefaults(string folder)
    {
        for (var above = folder; above is not null; above = Path.GetDirectoryName(above))
        {
            IEnumerable<string> First(string[] names) =>
                names.Select(name => Path.Combine(above, name)).Where(File.Exists).Take(1);
            if (First(ProjectDocument.DefaultFileNames).Any())
            {
                return [.. First(ProjectDocument.DefaultFileNames), .. First(ProjectDocument.DefaultOverrideNames)];
            }
        }

        throw CliException.Usage(
            $"There is no compose.yaml or docker-compose.yml in {folder} or above it.",
            "run the command in the project's folder, or name the file with -f"
        );
    }

    private static string[] Split(string? list, string separator) =>
        (list ?? "").Split(separator, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
