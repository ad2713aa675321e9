using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Users;

namespace Pryvd.Cli.Client;

/// <summary>
/// Adds the users in a list, in batches of a thousand with several requests in flight. An interrupted import can be repeated,
/// because existing users are skipped.
/// </summary>
/// <param name="template">The request fields that apply to all users.</param>
internal sealed class UserImport(Call call, AddUsersRequest template)
{
    private const int BatchSize = 1_000;
    private const int MaxInFlight = 4;
    public const int MaxLine = 1_000;
    private const int MaxListed = 10;

    private static readonly char[] Separators = [' ', '\t', ',', ';'];

    private static readonly string[] ColumnTitles = (
        "name names user users username usernames userid id uid login account email mail address customer tenant "
        + "instance instanceid component core"
    ).Split(' ');

    private readonly Queue<Task> _inFlight = new();
    private readonly List<string> _conflicts = [];
    private long _added;
    private long _existing;
    private int _line;
    private bool _hasReadRow;

    /// <param name="file">A path, or - for standard input. Each line has a name, optionally followed by the instance that already
    /// holds the user's data.</param>
    public async Task Run(string file)
    {
        var name = file == "-" ? "standard input" : file;
        try
        {
            await using var stream = file == "-" ? call.Terminal.In : Open(file);
            var batch = new List<NewUser>(BatchSize);
            await foreach (var line in TextLines.ReadAsync(stream, name, MaxLine, call.Stop))
            {
                _line++;
                if (Read(line, name) is { } user)
                {
                    batch.Add(user);
                }

                if (batch.Count == BatchSize)
                {
                    await Send(batch);
                    batch = new List<NewUser>(BatchSize);
                }
            }

            await (batch.Count > 0 ? Send(batch) : Task.CompletedTask);
        }
        finally
        {
            await Task.WhenAll(_inFlight);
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
        var fields = line.Split(Separators, StringSplitOptions.RemoveEmptyEntries).Select(word => word.Trim('"')).ToList();
        if (fields.Count == 0 || fields[0].StartsWith('#'))
        {
            return null;
        }

        var isFirstRow = !_hasReadRow;
        _hasReadRow = true;
        if (isFirstRow && IsHeader(fields))
        {
            Report.Note(
                call.Terminal,
                $"{file}, line {_line} looks like a header row and was skipped. If it is a user, add it with 'pryvd user add'."
            );
            return null;
        }

        var error = fields.Count > 2 ? "expected only a name and an instance" : "";
        if (error.Length > 0 || UserName.Parse(fields[0], out error) is null)
        {
            throw CliException.Failed(
                $"{file}, line {_line}: {error}. {_added + _existing} users on earlier lines were added.",
                "fix the line and run the command again; users that were already added are skipped"
            );
        }

        return new NewUser { Name = fields[0], Instance = fields.ElementAtOrDefault(1) ?? "" };
    }

    /// <summary>Whether the fields are column titles, such as "User name" or "email,instance".</summary>
    internal static bool IsHeader(IReadOnlyList<string> fields) =>
        fields.All(field =>
            ColumnTitles.Contains(string.Concat(field.Where(char.IsLetterOrDigit)), StringComparer.OrdinalIgnoreCase)
        );

    private async Task Send(List<NewUser> users)
    {
        _inFlight.Enqueue(Add(users));
        while (_inFlight.Count >= MaxInFlight)
        {
            await _inFlight.Dequeue();
        }
    }

    private async Task Add(List<NewUser> users)
    {
        var request = new AddUsersRequest(template) { SkipKnown = true, Users = { users } };
        var reply = await call.Write(request, options => call.Daemon.Users.AddUsersAsync(request, options));
        lock (_conflicts)
        {
            _existing += reply.Users.Count(user => user.Known);
            _added += reply.Users.Count(user => !user.Known);
            _conflicts.AddRange(
                users
                    .Zip(reply.Users)
                    .Where(item => item.First.Instance.Length > 0 && item.First.Instance != item.Second.Instance)
                    .Take(MaxListed + 1 - Math.Min(_conflicts.Count, MaxListed))
                    .Select(item => $"{item.First.Name} is in {item.Second.Instance}, not in {item.First.Instance}")
            );
            if (call.Terminal.Colours && !call.Output.IsJson)
            {
                call.Terminal.Error.Write($"\r\u001b[K{_added + _existing} users");
            }
        }
    }

    private void Print()
    {
        if (call.Terminal.Colours && !call.Output.IsJson)
        {
            call.Terminal.Error.Write("\r\u001b[K");
        }

        var known = _existing == 0 ? "" : $"; {_existing} already existed and were not moved";
        call.Output.Print(new JsonObject { ["added"] = _added, ["known"] = _existing }, $"{_added} users are added{known}.");
        if (_conflicts.Count > 0)
        {
            throw new CliException(
                ExitCode.Conflict,
                string.Join('\n', _conflicts.Take(MaxListed)) + (_conflicts.Count > MaxListed ? "\nand more" : ""),
                "'pryvd user move' moves a user together with the user's data"
            );
        }
    }
}
