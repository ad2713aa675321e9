using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Crontabs;
using Pryvd.Specs.Units;
using Pryvd.Specs.Yaml;

namespace Pryvd.Cli.Client;

/// <summary>
/// The component that replaces a compose project, read from a component file or converted from the compose file.
/// </summary>
/// <param name="Project">The compose project name.</param>
internal sealed record ProjectFile(string Project, ComponentSpec Spec, ComponentFiles Files)
{
    /// <param name="running">Looks up the settings with which a project's containers were created.</param>
    /// <param name="path">The component file or compose file.</param>
    /// <param name="others">Compose override files.</param>
    /// <exception cref="CliException">The file cannot be read, or does not describe a single instance that can replace the
    /// project.</exception>
    public static async Task<ProjectFile> ReadAsync(
        Call call,
        ContainerSettingsLookup running,
        string path,
        params string[] others
    )
    {
        if (call.IsOutsideDefaultNamespace)
        {
            throw CliException.Usage("A running project can be taken over only into the namespace default.");
        }

        var text = await BoundedText.FromFile(path, ComposeFolder.MaxBytes, call.Stop);
        if (UnitFiles.IsUnit(text) || Crontab.IsCrontab(text))
        {
            throw CliException.Failed(
                $"{path} is {(UnitFiles.IsUnit(text) ? "a systemd unit" : "a crontab")}, and only compose projects can be taken over.",
                $"'pryvd component import {path}' converts the file to a component, and docs/reference/import.md explains how to "
                    + "migrate its data"
            );
        }

        if (YamlTreeReader.Read(path, text).Documents.OfType<YamlMap>().Any(document => document.Find("component") is not null))
        {
            var loaded = await ComponentFiles.FromSources(call, [(path, text)]);
            var spec = SpecOf(loaded);
            return new ProjectFile(spec.Name, spec, loaded);
        }

        var (imported, secrets) = await ImportedAsync(
            call,
            path,
            text,
            running,
            selection: null,
            choice: null,
            mayClosePorts: false,
            others
        );
        PrintNotes(call, imported);
        var files = await ComponentFiles.FromSources(
            call,
            [(Path.Combine(Path.GetDirectoryName(Path.GetFullPath(path))!, $"{imported.Name}.yaml"), imported.Yaml)]
        ) with
        {
            Secrets = secrets,
        };
        files.Files[0].FromCompose = true;

        // A take-over needs a data folder, which a project without volumes has only as long as this field is absent or true.
        if (imported.NamesHome)
        {
            files.Files[0].NamesHome = true;
        }

        return new ProjectFile(imported.Name, SpecOf(files), files);
    }

    /// <param name="project">The compose project name.</param>
    public delegate IReadOnlyDictionary<string, ILookup<string, string>> ContainerSettingsLookup(string project);

    /// <summary>
    /// Converts a compose file to a component. The caller must upload the
    /// returned secrets.
    /// </summary>
    /// <param name="running">
    /// Looks up the project's running containers when a running compose project is migrated to pryvd. Null in all other cases.
    /// </param>
    /// <param name="choice">Null for a command that sends no files, and so need not compare them.</param>
    /// <exception cref="CliException">The file cannot be read.</exception>
    public static async Task<(ImportedProject Project, ProjectSecrets Secrets)> ImportedAsync(
        Call call,
        string path,
        string text,
        ContainerSettingsLookup? running,
        ComposeSelection? selection,
        ConflictChoice? choice,
        bool mayClosePorts,
        params string[] others
    )
    {
        var (file, folder) = path == "-" ? ("standard input", ".") : (path, Path.GetDirectoryName(Path.GetFullPath(path))!);
        var space = await FindNamespaceAsync(call);
        var local = selection?.CreateEnvironment(call.Terminal.Environment, others)
            ?? ComposeFolder.CreateEnvironment(call.Terminal.Environment, path, folder, others);
        if (running is not null && others.Length == 0)
        {
            // A running project was most likely started without -f.
            local = local with { OverrideFiles = null };
        }
        else if (
            selection is null
            && others.Length == 0
            && Array.Find(ProjectDocument.DefaultOverrideNames, name => local.IsFile(name) == true) is { } unread
        )
        {
            Report.Note(call.Terminal, $"{unread} is not read. To deploy it too, name it after {Visible.Sanitize(file)}.");
        }

        var environment = local with
        {
            IsTakenOver = running is not null,
            IsApplied = true,
            MayClosePorts = mayClosePorts,
            IsInNamespace = call.IsOutsideDefaultNamespace,
            Namespace = call.IsOutsideDefaultNamespace ? call.Namespace! : "",
            Domain = space?.Domain ?? "",
            NamespaceVariables = [.. space?.Variables ?? []],
        };
        if (
            running is not null
            && ComposeProject.Import(file, text, environment) is { Fault: null } project
            && running(project.Name) is { Count: > 0 } containers
        )
        {
            environment = AsStarted(file, text, environment, containers);
        }

        var (imported, secrets) = await ProjectSecrets.ImportAsync(call, environment, choice, known =>
            ComposeProject.Import(file, text, known)
        );
        if (imported.Fault is { } fault)
        {
            throw CliException.Failed(fault.ToString());
        }

        return (imported, secrets);
    }

    /// <summary>
    /// Adds the environment variables with which the project was started, as read from its containers. The current environment is
    /// unreliable: sudo may have dropped variables, and the .env file may be unrelated.
    /// </summary>
    /// <exception cref="CliException">Some variables cannot be recovered from the containers.</exception>
    private static ComposeEnvironment AsStarted(
        string file,
        string text,
        ComposeEnvironment environment,
        IReadOnlyDictionary<string, ILookup<string, string>> containers
    )
    {
        var known = RunningVariables.Infer(file, text, environment, containers);
        var completed = environment with
        {
            Variable = name => known.Values.GetValueOrDefault(name) ?? environment.Variable(name),
        };
        var unset = ComposeProject.Import(file, text, completed).Unset.Except(known.Unset).ToList();
        if (unset.Count == 0)
        {
            return completed;
        }

        var (have, theyWere) = unset.Count == 1 ? ("has", "it was") : ("have", "they were");
        throw CliException.Failed(
            $"{string.Join(", ", unset)} {have} no value here, and the project's containers do not show what "
                + $"{theyWere} when the project started. Nothing was stopped.",
            "sudo drops exported variables. Run the command again with 'sudo "
                + $"--preserve-env={string.Join(',', unset)}', or write {(unset.Count == 1 ? "it" : "them")} into the "
                + "file .env beside the compose file (NAME= for an empty value)"
        );
    }

    /// <summary>Returns null for default, and for a namespace that does not exist, which the plan reports.</summary>
    private static async Task<Pryv.V1.NamespaceInfo?> FindNamespaceAsync(Call call)
    {
        if (!call.IsOutsideDefaultNamespace)
        {
            return null;
        }

        var reply = await call.Read(options => call.Daemon.Namespaces.ListNamespacesAsync(new(), options));
        return reply.Namespaces.FirstOrDefault(space => space.Name == call.Namespace);
    }

    public static void PrintNotes(Call call, ImportedProject project) =>
        project.Notes.ToList().ForEach(note => call.Terminal.Error.WriteLine(Visible.Sanitize(note.ToString())));

    private static ComponentSpec SpecOf(ComponentFiles files)
    {
        var read = files.Files.Select(file => new SpecFile(
            file.Name,
            file.Yaml,
            file.Artifacts.ToDictionary(
                item => item.Key,
                item => new ArtifactInfo(item.Value.Sha256, item.Value.Size, item.Value.ImageId, item.Value.StopSignal),
                StringComparer.Ordinal
            )
        )
        {
            Templates = file.Templates,
        });
        return SpecFiles.Read([.. read]) switch
        {
            ({ Count: 0 }, var faults) => throw CliException.Failed(string.Join('\n', faults)),
            ([var spec], _) when spec.Parts.Any(part => part.IsReplicated) => throw CliException.Failed(
                "A service cannot get replicas during a take-over.",
                "take the project over without 'replicas', then add the line and apply the file"
            ),
            ([var spec], _) when spec.Parts.Any(part => part.Archives) => throw CliException.Failed(
                "A service cannot get an archive during a take-over.",
                "take the project over without 'archive', then add the line and apply the file"
            ),
            ([{ Count: 1, Replicas: 1, KeepsData: true } spec], _) => spec,
            _ => throw CliException.Failed(
                "A take-over needs exactly one component, with one instance and persistent data.",
                "see 'count', 'replicas' and 'home' in the file"
            ),
        };
    }
}
