using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

/// <summary>The arguments that 'run' and 'exec' share.</summary>
internal sealed class ProgramOptions
{
    private readonly Argument<string> _service = new("SERVICE") { Description = "The name of a service" };
    private readonly Argument<string[]?> _command = new("COMMAND")
    {
        Description = "The program and its arguments",
        Arity = ArgumentArity.ZeroOrMore,
    };
    private readonly Option<string[]> _variables = Repeated(
        "--env",
        "KEY=VALUE",
        "Set a variable; a KEY alone passes on your own, or that of .env",
        "-e"
    );
    private readonly Option<string?> _user = Text("--user", "NAME", "Run as this user", "-u");
    private readonly Option<bool> _pipes = Flag("--no-tty", "Use pipes instead of a terminal", "-T", "--no-TTY");
    private readonly Option<bool> _input = Flag("--interactive", "Pass on standard input, which is the default", "-i");
    private readonly Option<bool> _terminal = Flag("--tty", "Use a terminal if this command has one, which is the default", "-t");

    public Option<string?> Folder { get; } = Text("--workdir", "PATH", "The working directory in the container", "-w");

    public Verb AddTo(Verb verb)
    {
        verb.Add(_service);
        verb.Add(_command);
        Array.ForEach<Option>([_variables, _user, Folder, _pipes, _input, _terminal], verb.Add);
        return verb.WithUsage($"pryvd compose {verb.Name} [options] <SERVICE> [<COMMAND>...]");
    }

    public string ServiceOf(LocalProject project) => project.Select(project.Call.Value(_service))[0];

    public ProgramOrder Read(LocalProject project)
    {
        var call = project.Call;
        var order = new ProgramOrder
        {
            Instance = $"{project.Name}/{ServiceOf(project)}",
            Command = { call.Optional(_command) ?? [] },
            User = call.Value(_user) ?? "",
        };
        foreach (var pair in (call.Value(_variables) ?? []).Select(text => text.Split('=', 2)))
        {
            if ((pair.ElementAtOrDefault(1) ?? project.Model.Variable(pair[0])) is { } value)
            {
                order.Environment[pair[0]] = value;
            }
        }

        return order;
    }

    public async Task<int> RunAsync(Call call, ProgramOrder order)
    {
        using var streams = new ExecClient(call);
        return await streams.RunAsync(order, call.Terminal is { InIsTerminal: true, OutIsTerminal: true } && !call.Value(_pipes));
    }
}
