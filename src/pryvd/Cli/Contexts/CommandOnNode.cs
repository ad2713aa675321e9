using System.CommandLine;
using System.CommandLine.Parsing;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Contexts;

/// <summary>Runs the current command as root on a node, over ssh, and returns its exit code.</summary>
internal static class CommandOnNode
{
    private const string KeyFile = "--key-file";

    /// <summary>Options that select a cluster from this machine.</summary>
    private static readonly string[] LocalOptions = ["--context", "--socket"];

    public static async Task<int> RunAsync(Call call, ParseResult parsed, ContextAddress node)
    {
        var terminal = call.Terminal;
        var (arguments, keyFile) = Arguments(parsed.Tokens);
        var key = keyFile is null ? null : await BoundedText.Secret(keyFile, "key", terminal, call.Stop);

        // Allocates a remote terminal if possible, so that the command can ask for confirmation and sudo can ask for a password.
        var isInteractive = key is null && terminal is { CanPrompt: true, OutIsTerminal: true };
        IEnumerable<string> words =
        [
            "env",
            $"TZ={ZoneName.For(terminal.Zone)}",
            $"PRYVD_OUTPUT={terminal.Environment("PRYVD_OUTPUT")}",
            $"PRYVD_TIMEOUT={terminal.Environment("PRYVD_TIMEOUT")}",
            .. call.Namespace is { } space ? [$"PRYVD_NAMESPACE={space}"] : Array.Empty<string>(),
            $"PRYVD_SOCKET={node.Socket}",
            "pryvd",
            .. arguments,
        ];
        var script = $"[ \"$(id -u)\" = 0 ] || set -- sudo {(isInteractive ? "" : "-n ")}\"$@\"; exec \"$@\"";
        var command = string.Join(' ', words.Prepend("sh").Prepend(script).Select(ShellQuote.Quote));
        var start = SshProcess.Describe(node, terminal, isInteractive ? ["-t", "-q"] : ["-T"], $"sh -c {command}");
        using var ssh = SshProcess.Start(start, isInteractive ? Pipes.None : Pipes.All);
        using var killOnCancel = call.Stop.Register(ssh.Kill);
        if (!isInteractive)
        {
            await ssh.StandardInput.WriteAsync(key);
            ssh.StandardInput.Close();
            await Task.WhenAll(CopyAsync(ssh.StandardOutput, terminal.Out), CopyAsync(ssh.StandardError, terminal.Error));
        }

        await ssh.WaitForExitAsync(call.Stop);
        call.Stop.ThrowIfCancellationRequested();
        if (ssh.ExitCode == SshProcess.Failed)
        {
            throw CliException
                .Failed(
                    $"The ssh connection to {node.Host} failed; the command may or may not have been carried out there.",
                    "check 'pryvd job list', then run the command again"
                )
                .WithCode(ErrorCodes.OutcomeUnknown);
        }

        return ssh.ExitCode;
    }

    /// <summary>
    /// Returns the command-line arguments to use on the node. If the arguments name a key file, the file is not copied to the
    /// node. Its content is sent on standard input instead.
    /// </summary>
    private static (List<string> Arguments, string? KeyFile) Arguments(IReadOnlyList<Token> tokens)
    {
        var arguments = new List<string>();
        string? keyFile = null;
        for (var i = 0; i < tokens.Count; i++)
        {
            var isOption = tokens[i].Type == TokenType.Option;
            if (isOption && LocalOptions.Contains(tokens[i].Value))
            {
                i++;
            }
            else if (isOption && tokens[i].Value == KeyFile)
            {
                i++;
                keyFile = tokens[i].Value;
                arguments.AddRange([KeyFile, "-"]);
            }
            else
            {
                arguments.Add(tokens[i].Value);
            }
        }

        return (arguments, keyFile);
    }

    private static async Task CopyAsync(StreamReader from, TextWriter to)
    {
        while (await from.ReadLineAsync() is { } line)
        {
            await to.WriteLineAsync(line);
        }
    }
}
