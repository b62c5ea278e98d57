package io.kaiku.lab;

import io.kaiku.app.cli.CommandProvider;
import io.kaiku.lab.bench.BenchCommand;
import io.kaiku.lab.bench.floor.FloorCommand;
import io.kaiku.lab.bench.libp2p.WorkerCommand;
import io.kaiku.lab.sim.SimCommand;
import java.util.LinkedHashMap;
import java.util.Map;

/** Provides {@code kaiku bench}, {@code kaiku sim} and the hidden benchmark workers. */
public final class LabCommands implements CommandProvider {
  @Override
  public Map<String, Class<?>> commands() {
    var commands = new LinkedHashMap<String, Class<?>>();
    commands.put("bench", BenchCommand.class);
    commands.put("sim", SimCommand.class);
    commands.put("bench-worker", WorkerCommand.class);
    commands.put("bench-floor", FloorCommand.class);
    return commands;
  }
}
