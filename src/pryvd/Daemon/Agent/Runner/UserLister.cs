using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>Lists the users of an instance with its <c>users</c> hook.</summary>
internal sealed class UserLister(HookRunner hooks)
{
    /// <summary>
    /// Reads the user names of a running instance page by page. Stops at an empty page, or when a page ends with the same name as
    /// an earlier page, because some components ignore paging.
    /// </summary>
    /// <param name="onPage">Called with the user names on each page.</param>
    /// <returns>An error, or null if all users were listed.</returns>
    public async Task<string?> ReadAsync(
        Assignment assignment,
        Func<IReadOnlyList<string>, Task> onPage,
        CancellationToken cancel
    )
    {
        var (lastNames, last) = (new HashSet<string>(StringComparer.Ordinal), "");
        while (true)
        {
            var since = new Dictionary<string, string> { [InstanceVariables.Since] = last };
            var outcome = await hooks.RunAsync(assignment, HookNames.Users, since, readsOutput: true, cancel);

            // If the hook's output was too long, it was cut off in the middle of a line. That incomplete last line is dropped.
            var names = outcome
                .Output[..(outcome.Output.LastIndexOf('\n') + 1)]
                .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
            await onPage(names);
            if (names.Length == 0 || !lastNames.Add(names[^1]))
            {
                return outcome.Error;
            }

            last = names[^1];
        }
    }
}
