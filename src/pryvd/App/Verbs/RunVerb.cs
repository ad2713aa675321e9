using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class RunVerb
{
    private const string SocketKey = "socket";

    public static Verb Create(GlobalOptions globals)
    {
        var config = new Option<string>("--config")
        {
            Description = $"Settings file (PRYVD_CONFIG) [default: {DaemonOptions.DefaultConfigFile}]",
            HelpName = "FILE",
        };
        var flags = SettingKey.All.Where(key => key.Key != SocketKey).ToDictionary(key => key.Key, Flag);
        var verb = new Verb(
            "run",
            "Run the daemon until SIGTERM; each setting comes from a flag, PRYVD_* or the settings file, in this order",
            "pryvd run",
            "pryvd run --data-dir ./data --socket ./pryvd.sock --listen 127.0.0.1:7411 --name n1"
        )
        {
            config,
        };
        foreach (var flag in flags.Values)
        {
            verb.Add(flag);
        }

        return verb.WithAction(globals, call =>
        {
            var flagValues = flags.ToDictionary(flag => flag.Key, flag => ValuesOf(call, flag.Value));
            flagValues[SocketKey] = call.Value(globals.Socket) is { } socket ? [socket] : [];
            var result = Read();
            return result.Options is { } options
                ? call.EntryPoints!.Run(options, Read, call.Stop)
                : throw InvalidSettings(result.Errors);

            ConfigResult Read() => DaemonConfiguration.Load(call.Value(config), flagValues, call.Terminal.Environment);
        });
    }

    public static CliException InvalidSettings(IReadOnlyList<ConfigError> errors) =>
        CliException.Usage(
            errors.Count == 1 ? $"{errors[0]}" : $"{errors.Count} settings cannot be used: {string.Join(" | ", errors)}",
            "see 'pryvd run --help' for the settings"
        );

    private static IReadOnlyList<string> ValuesOf(Call call, Option flag) =>
        flag switch
        {
            Option<string[]> many => call.Value(many) ?? [],
            Option<string> one => call.Value(one) is { } value ? [value] : [],
            _ => [],
        };

    private static Option Flag(SettingKey key) =>
        key.Kind switch
        {
            SettingKind.List or SettingKind.Map => new Option<string[]>(key.Flag)
            {
                Description = key.Help + "; may be repeated",
                HelpName = key.Kind == SettingKind.Map ? "K=V" : "VALUE",
            },
            _ => new Option<string>(key.Flag)
            {
                Description = key.Help,
                HelpName = key.Kind == SettingKind.Path ? "PATH" : "VALUE",
            },
        };
}
