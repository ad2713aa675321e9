using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Converts states to the words that describe them in messages.</summary>
internal static class StateText
{
    public static string Describe(InstanceState state) =>
        state switch
        {
            InstanceState.CrashLoop => "in a crash loop",
            InstanceState.Backoff => "crashing",
            InstanceState.GaveUp => "not started again",
            InstanceState.DataLost => "without its data",
            _ => state.ToString().ToLowerInvariant(),
        };
}
