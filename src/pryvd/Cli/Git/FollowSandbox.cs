using System.Text;
using System.Text.RegularExpressions;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Git;
using Pryvd.Model.Namespaces;

namespace Pryvd.Cli.Git;

/// <summary>Runs the steps of follow.sh, which are the only code that reads the repository.</summary>
internal sealed partial class FollowSandbox
{
    public static readonly TimeSpan DeployTimeout = TimeSpan.FromHours(1);

    private const string ScriptName = "follow.sh";
    private const string ErrorPrefix = "error: ";
    private const int MaxTailLines = 8;
    private const int MaxErrorLength = 700;

    private static readonly TimeSpan FetchTimeout = TimeSpan.FromMinutes(10);

    private readonly Call _call;
    private readonly GitSource _source;
    private readonly string _script;

    /// <param name="folder">The follower's data folder.</param>
    public FollowSandbox(Call call, GitSource source, string folder)
    {
        (_call, _source, _script) = (call, source, Path.Combine(folder, ScriptName));
        using var file = File.Create(_script);
        using var embedded = typeof(FollowSandbox).Assembly.GetManifestResourceStream(ScriptName)!;
        embedded.CopyTo(file);
    }

    /// <summary>Returns the branch's commit.</summary>
    /// <exception cref="CliException">The repository cannot be read.</exception>
    public Task<string> ReadHeadAsync(string deployKey) => FetchAsync("head", deployKey);

    /// <summary>Replaces the checkout, and returns its commit.</summary>
    /// <exception cref="CliException">The repository cannot be read.</exception>
    public Task<string> CheckOutAsync(string deployKey) => FetchAsync("checkout", deployKey);

    /// <summary>Runs 'pryvd up' in the checkout.</summary>
    /// <param name="address">The peer address of this node.</param>
    public Task<ProcessResult> DeployAsync(
        string project,
        string[] options,
        IEnumerable<Var> variables,
        string address,
        string credential
    )
    {
        string[] arguments = ["up", _source.Folder, NamespaceName.Local(project), address, .. options];
        var file = Convert.ToBase64String(Encoding.UTF8.GetBytes(ToEnvFile(variables)));
        return RunAsync(arguments, $"{file}\n{credential}\n", DeployTimeout);
    }

    public static string ToEnvFile(IEnumerable<Var> variables) =>
        string.Concat(
            from variable in variables
            let value = Special().Replace(JsonText.Bare(variable.Json), @"\$0").Replace("\r", @"\r", StringComparison.Ordinal)
            select $"{variable.Key[FollowRecord.VariablePrefix.Length..]}=\"{value}\"\n"
        );

    private async Task<string> FetchAsync(string step, string deployKey)
    {
        var result = await RunAsync([step, _source.Repository, _source.Branch, _source.HostKey], deployKey, FetchTimeout);
        return result.ExitCode == ExitCode.Done && Names.IsHex(result.Output, 40, 64)
            ? result.Output
            : throw CliException.Failed(result.Errors.Length > 0 ? result.Errors : "git named no commit");
    }

    /// <summary>The result has the last line of the output, and the last error.</summary>
    private async Task<ProcessResult> RunAsync(string[] arguments, string input, TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout, _call.Terminal.Clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_call.Stop, deadline.Token);
        using var process = new ChildProcess(["sh", _script, .. arguments]) { Variables = ProgramVariables() }.Start(Pipes.All);
        var isLogged = arguments[0] == "up";
        var (output, errors) = (TailAsync(process.StandardOutput, isLogged), TailAsync(process.StandardError, isLogged));
        try
        {
            await WriteAsync(process.StandardInput, input, end.Token);
            await process.WaitForExitAsync(end.Token);
            return new ProcessResult(process.ExitCode, (await output).LastOrDefault(""), LastError(await errors));
        }
        catch (OperationCanceledException) when (!_call.Stop.IsCancellationRequested)
        {
            return new ProcessResult(ExitCode.Failed, "", $"It did not end within {Age.Format((long)timeout.TotalMilliseconds)}");
        }
        finally
        {
            process.Kill();
        }
    }

    private static async Task WriteAsync(StreamWriter input, string text, CancellationToken cancel)
    {
        try
        {
            await input.WriteAsync(text.AsMemory(), cancel);
            input.Close();
        }
        catch (IOException)
        {
            // The script has exited without reading its input. Its exit code and its errors give the reason.
        }
    }

    private async Task<List<string>> TailAsync(StreamReader stream, bool isLogged)
    {
        var tail = new List<string>();
        while (await stream.ReadLineAsync(_call.Stop) is { } line)
        {
            if (isLogged)
            {
                _call.Terminal.Error.WriteLine(Visible.Sanitize(line));
            }

            // The lines before an error are the output of a build, which may contain secrets.
            if (line.StartsWith(ErrorPrefix, StringComparison.Ordinal))
            {
                tail = [line[ErrorPrefix.Length..]];
            }
            else if (line.Trim().Length > 0)
            {
                tail = [.. tail.TakeLast(MaxTailLines - 1), line.Trim()];
            }
        }

        return tail;
    }

    private static string LastError(List<string> tail) => Clip.AtWord(Visible.Sanitize(string.Join(' ', tail)), MaxErrorLength);

    /// <summary>A build that is no single file needs its folder and the runtime.</summary>
    private static Dictionary<string, string> ProgramVariables()
    {
        var program = OwnProgram.Command[0];
        var isSingleFile = !File.Exists(Path.Combine(AppContext.BaseDirectory, "pryvd.dll"));
        string[] paths = isSingleFile ? [program] : [AppContext.BaseDirectory, "/etc/dotnet"];
        return new()
        {
            ["PROGRAM"] = program,
            ["PROGRAM_PATHS"] = string.Join('\n', paths.Concat(OwnProgram.Variables.Select(variable => variable.Value))),
        };
    }

    [GeneratedRegex("""[\\"$]""")]
    private static partial Regex Special();
}
