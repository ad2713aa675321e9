using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Users;

namespace Pryvd.Cli.Calling;

/// <summary>
/// Adds the users in a list, in batches of a thousand with several requests in flight. An interrupted import can be repeated,
/// because existing users are skipped.
/// </summary>
/// <param name="like">The request fields that apply to all users.</param>
internal sealed class UserImport(Call call, AddUsersRequest like)
{
    private const int Batch = 1_000;
    private const int AtOnce = 4;
    public const int MaxLine = 1_000;
    private const int MostNamed = 10;

    private static readonly char[] Separators = [' ', '\t', ',', ';'];

    private readonly Queue<Task> _underWay = new();
    private readonly List<string> _elsewhere = [];
    private long _added;
    private long _known;
    private int _line;

    /// <param name="file">A path, or - for standard input. Each line has a name, optionally followed by the instance that already
    /// holds the user's data.</param>
    public async Task Run(string file)
    {
        var name = file == "-" ? "standard input" : file;
        try
        {
            await using var stream = file == "-" ? call.Terminal.In : Open(file);
            var batch = new List<NewUser>(Batch);
            await foreach (var line in TextLines.Of(stream, name, MaxLine, call.Stop))
            {
                _line++;
                if (Read(line, name) is { } user)
                {
                    batch.Add(user);
                }

                if (batch.Count == Batch)
                {
                    await Send(batch);
                    batch = new List<NewUser>(Batch);
                }
            }

            await (batch.Count > 0 ? Send(batch) : Task.CompletedTask);
        }
        finally
        {
            await Task.WhenAll(_underWay);
        }

        Print();
    }

    private static FileStream Open(string file)
    {
        BoundedText.RequireFile(file);
        return new FileStream(file, FileMode.Open, FileAccess.Read);
    }

    /// <summary>Parses a line. Also accepts spreadsheet exports with commas, semicolons and quotes.</summary>
    private NewUser? Read(string line, string file)
    {
        var words = line.Split(Separators, StringSplitOptions.RemoveEmptyEntries).Select(word => word.Trim('"')).ToList();
        if (words.Count == 0 || words[0].StartsWith('#'))
        {
            return null;
        }

        var problem = words.Count > 2 ? "expected only a name and an instance" : "";
        if (problem.Length > 0 || UserName.Parse(words[0], out problem) is null)
        {
            throw CliException.Failed($"{file}, line {_line}: {problem}. {_added + _known} users before it are in place.", "fix the line and run the command again; users that were already added are skipped");
        }

        return new NewUser { Name = words[0], Instance = words.ElementAtOrDefault(1) ?? "" };
    }

    private async Task Send(List<NewUser> users)
    {
        _underWay.Enqueue(Add(users));
        while (_underWay.Count >= AtOnce)
        {
            await _underWay.Dequeue();
        }
    }

    private async Task Add(List<NewUser> users)
    {
        var request = new AddUsersRequest(like) { SkipKnown = true, Users = { users } };
        var reply = await call.Write(request, options => call.Daemon.Users.AddUsersAsync(request, options));
        lock (_elsewhere)
        {
            _known += reply.Users.Count(user => user.Known);
            _added += reply.Users.Count(user => !user.Known);
            _elsewhere.AddRange(users.Zip(reply.Users).Where(item => item.First.Instance.Length > 0 && item.First.Instance != item.Second.Instance)
                .Take(MostNamed + 1 - Math.Min(_elsewhere.Count, MostNamed)).Select(item => $"{item.First.Name} is in {item.Second.Instance}, not in {item.First.Instance}"));
            if (call.Terminal.Colours && !call.Output.IsJson)
            {
                call.Terminal.Error.Write($"\r\u001b[K{_added + _known} users");
            }
        }
    }

    private void Print()
    {
        if (call.Terminal.Colours && !call.Output.IsJson)
        {
            call.Terminal.Error.Write("\r\u001b[K");
        }

        var known = _known == 0 ? "" : $"; {_known} already existed and stay where they are";
        call.Output.Print(new JsonObject { ["added"] = _added, ["known"] = _known }, $"{_added} users are added{known}.");
        if (_elsewhere.Count > 0)
        {
            throw new CliException(ExitCode.Conflict, string.Join('\n', _elsewhere.Take(MostNamed)) + (_elsewhere.Count > MostNamed ? "\nand more" : ""), "'pryvd user move' moves a user with the data");
        }
    }
}
