using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.VarFiles;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Crontabs;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Verbs;

internal static class ComponentImport
{
    public static Verb Create(GlobalOptions globals)
    {
        var file = new Argument<string[]>("FILE")
        {
            Description =
                "A compose file with its override files, a systemd unit with or without its timer, the name of a local "
                + "unit, or a crontab; - for standard input",
            Arity = ArgumentArity.OneOrMore,
        };
        var separate = new Option<bool>("--separate")
        {
            Description = "Create one component per service; they find each other through cluster variables",
        };
        var secrets = new Option<bool>("--secrets")
        {
            Description = "Print the passwords and keys that are kept out of the component file, for 'pryvd var import -'",
        };
        var folder = new Option<string>("--output-dir")
        {
            Description = "Write a file for each component into this folder; implies --separate",
            HelpName = "DIR",
        };
        var yes = Flags.Yes();
        return new Verb(
            "import",
            "Convert a compose project, a systemd unit or a crontab to components, and report any differences in behavior",
            "pryvd component import compose.yaml > wiki.yaml",
            "pryvd component import compose.yaml production.yaml > wiki.yaml",
            "pryvd component import compose.yaml --output-dir components",
            "pryvd component import nginx.service > nginx.yaml",
            "crontab -l | pryvd component import -"
        )
        {
            file,
            separate,
            secrets,
            folder,
            yes,
        }.WithAction(globals, async call =>
        {
            var (path, text, others) = await Text(call, call.Value(file)!);
            if (Crontab.IsBlank(text) && others.Length == 0)
            {
                throw CliException.Failed(
                    $"{(path == "-" ? "Standard input" : path)} has only comments, variables or blank lines, so there is nothing to import."
                );
            }

            var environment = ComposeFolder.CreateEnvironment(call.Terminal.Environment, path, ".", others);
            var isSeparate = call.Value(separate) || call.Value(folder) is not null;
            if (
                !isSeparate
                && ComposeFile.IsComposeFile(text)
                && ComposeProject.Import(path, text, environment) is { Fault: null } project
            )
            {
                environment = (await ExistingProject.IfReachableAsync(call, project)).AddTo(environment);
            }

            if (call.Value(secrets) && Crontab.IsCrontab(text))
            {
                throw CliException.Failed(
                    "There are no separate secrets to import from a crontab.",
                    "run the command without --secrets: the components that it creates contain all variables of the crontab"
                );
            }

            var imported = Imported(path == "-" ? "standard input" : path, text, environment, isSeparate);
            if (imported.Fault is { } fault)
            {
                throw CliException.Failed(fault.ToString());
            }

            if (call.Value(secrets))
            {
                await call.Terminal.Out.WriteAsync(Vars(imported.Secrets));
                return;
            }

            var files = call.Value(folder) is { } target ? await Write(call, imported.Components, target, call.Value(yes)) : [];
            call.Output.Print(
                ToJson(imported, files),
                files.Count > 0
                    ? [$"Apply them with: pryvd component apply {string.Join(' ', files)}"]
                    : [.. Documents(imported.Components)]
            );
            if (!call.Output.IsJson)
            {
                imported.Notes.ToList().ForEach(note => call.Terminal.Error.WriteLine(Visible.Sanitize(note.ToString())));
                if (imported.KeepData)
                {
                    Report.Note(
                        call.Terminal,
                        "the imported application stores data, which is not backed up until you run 'pryvd backup setup'."
                    );
                }
            }
        });
    }

    /// <summary>Each secret is scoped to its component, because other components may have a secret with the same name.</summary>
    private static string Vars(IEnumerable<ImportedSecret> secrets) =>
        VarFile.Write(
            secrets.Select(secret => new Var
            {
                Scope = $"component/{secret.Component}",
                Key = secret.Key,
                Json = JsonValue.Create(secret.Value).ToJsonString(),
                Secret = true,
            })
        );

    private static IEnumerable<string> Documents(IReadOnlyList<ImportedComponent> components) =>
        components.Select((component, i) => (i > 0 ? "---\n" : "") + component.Yaml.TrimEnd('\n'));

    /// <summary>
    /// Reads the input files. Several systemd unit files are joined into one text, as 'systemctl cat' prints them. If several
    /// compose files are given, the first is read and the paths of the others are returned as override files.
    /// </summary>
    private static async Task<(string Path, string Text, string[] Others)> Text(Call call, string[] paths)
    {
        var found = new List<(string Path, string Text)>();
        foreach (var path in paths)
        {
            found.Add(await ReadFileOrUnit(call, path));
        }

        var units = found.Count(file => UnitFiles.IsUnit(file.Text));
        if (paths.Length == 1 || (units == 0 && !found.Exists(file => Crontab.IsCrontab(file.Text))))
        {
            return (found[0].Path, found[0].Text, paths[1..]);
        }

        if (units == paths.Length)
        {
            return (paths[0], string.Concat(paths.Zip(found, (path, unit) => $"# {Path.GetFullPath(path)}\n{unit.Text}\n")), []);
        }

        throw CliException.Usage(
            "Compose files and systemd units cannot be imported in one command.",
            "import the other files separately"
        );
    }

    /// <summary>
    /// Reads a file, or finds a local systemd unit by name. For a unit instantiated from a systemd template, returns the
    /// template's text under the requested unit name.
    /// </summary>
    private static async Task<(string Path, string Text)> ReadFileOrUnit(Call call, string path) =>
        path != "-" && !Path.Exists(path) && UnitFiles.Find(path, File.Exists) is { } found
            ? (Path.Combine(Path.GetDirectoryName(found)!, Path.GetFileName(path)), $"# {found}\n{await Text(call, found)}")
            : (path, await Text(call, path));

    private static Task<string> Text(Call call, string path) =>
        path == "-"
            ? BoundedText.FromStream(call.Terminal.In, "standard input", ComposeFolder.MaxBytes, call.Stop)
            : BoundedText.FromFile(path, ComposeFolder.MaxBytes, call.Stop);

    private static ImportedComponents Imported(string name, string text, ComposeEnvironment environment, bool isSeparate)
    {
        if (UnitFiles.IsUnit(text))
        {
            return UnitFiles.Import(name, text, environment);
        }

        if (Crontab.IsCrontab(text))
        {
            return Crontab.Import(name, text, environment);
        }

        if (isSeparate)
        {
            return ComposeFile.Import(name, text, environment);
        }

        var project = ComposeProject.Import(name, text, environment);
        return new ImportedComponents(
            project.Fault is null ? [new ImportedComponent(project.Document)] : [],
            project.Notes,
            project.Fault
        )
        {
            Secrets = [.. project.Secrets.Select(secret => new ImportedSecret(project.Name, secret.Key, secret.Value))],
            KeepData = project.Folders.Any(folder => !folder.IsFile),
        };
    }

    private static async Task<IReadOnlyList<string>> Write(
        Call call,
        IReadOnlyList<ImportedComponent> components,
        string folder,
        bool yes
    )
    {
        var files = components.Select(component => Path.Combine(folder, $"{component.Name}.yaml")).ToList();
        if (files.Where(File.Exists).ToList() is { Count: > 0 } known)
        {
            await Question.Confirm(call, yes, $"{string.Join(", ", known)} will be replaced.");
        }

        try
        {
            Directory.CreateDirectory(folder);
            foreach (var (component, file) in components.Zip(files))
            {
                await File.WriteAllTextAsync(file, component.Yaml, call.Stop);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CliException.Failed($"The files cannot be written to {folder}: {failure.Message}");
        }

        return files;
    }

    private static JsonObject ToJson(ImportedComponents imported, IReadOnlyList<string> files) =>
        new()
        {
            ["components"] = JsonText.Array(
                imported.Components.Select((component, i) => (component, File: files.ElementAtOrDefault(i))),
                item => new JsonObject
                {
                    ["name"] = item.component.Name,
                    ["yaml"] = item.component.Yaml,
                    ["file"] = item.File,
                }
            ),
            ["notes"] = JsonText.Array(imported.Notes, note => new JsonObject
            {
                ["file"] = note.File,
                ["line"] = note.Line,
                ["key"] = note.Key,
                ["message"] = note.Advice,
            }),
        };
}
