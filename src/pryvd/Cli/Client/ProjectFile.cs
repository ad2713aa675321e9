using Pryvd.Cli.Folders;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Crontabs;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Client;

/// <summary>
/// The component that replaces a compose project, read from a component file or converted from the compose file.
/// </summary>
internal sealed record ProjectFile(ComponentSpec Spec, ComponentFiles Files)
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

        var source = ComponentSource.FromText(path, text);
        var secrets = ProjectSecrets.None;
        if (!source.Documents.Any(document => document.Find("component") is not null))
        {
            var selection = new ComposeSelection { Files = [path, .. others] }.Resolve(
                Directory.GetCurrentDirectory(),
                call.Terminal.Environment
            );
            secrets = await ImportAsync(call, selection, text, choice: null, mayClosePorts: false, running);
            PrintNotes(call, secrets.Project!.Imported);
            source = ComponentSource.FromProject(selection, secrets.Project.Imported);

            // A take-over needs a data folder, which a project without volumes has only as long as this field is absent or true.
            if (!source.File.NamesHome)
            {
                source.File.ClearNamesHome();
            }
        }

        var files = await ComponentFiles.FromSources(call, [source]) with { Secrets = secrets };
        return new ProjectFile(SpecOf(files), files);
    }

    /// <param name="project">The compose project name.</param>
    public delegate IReadOnlyDictionary<string, ILookup<string, string>> ContainerSettingsLookup(string project);

    /// <summary>Converts a compose project. Returns it with the secrets that the caller must upload.</summary>
    /// <param name="text">The text of the first file, which may have come from standard input.</param>
    /// <param name="running">
    /// Looks up the project's running containers when a running compose project is migrated to pryvd. Null in all other cases.
    /// </param>
    /// <param name="choice">Null for a command that sends no files, and so need not compare them.</param>
    /// <exception cref="CliException">The file cannot be read.</exception>
    public static async Task<ProjectSecrets> ImportAsync(
        Call call,
        ComposeSelection selection,
        string text,
        ConflictChoice? choice,
        bool mayClosePorts,
        ContainerSettingsLookup? running = null
    )
    {
        var (file, space) = (selection.MainName, await FindNamespaceAsync(call));
        var local = selection.CreateEnvironment(call.Terminal.Environment);
        var environment = local with
        {
            // A running project was most likely started without -f.
            OverrideFiles = running is not null && selection.Files.Count == 1 ? null : local.OverrideFiles,
            IsTakenOver = running is not null,
            IsApplied = true,
            MayClosePorts = mayClosePorts,
            IsInNamespace = call.IsOutsideDefaultNamespace,
            Namespace = call.IsOutsideDefaultNamespace ? call.Namespace! : "",
            Domain = space?.Domain ?? "",
            NamespaceVariables = [.. space?.Variables ?? []],
        };
        var (name, fault) = ComposeProject.ReadName(file, text, environment);
        if (name is null)
        {
            throw CliException.Failed($"{fault}");
        }

        if (running?.Invoke(name) is { Count: > 0 } containers)
        {
            environment = AsStarted(file, text, environment, containers);
        }

        return await ProjectSecrets.ImportAsync(call, call.Qualify(name), environment, choice, known =>
        {
            var project = ComposeProject.Import(file, text, known);
            return project.Fault is null ? project : throw CliException.Failed($"{project.Fault}");
        });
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
        var read = files.Files.Select(file => ComponentFileCodec.Decode(file) with { InheritsImageChecks = false });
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
