package io.kaiku.app.admin;

import java.util.List;
import java.util.stream.Stream;

/** The requests about topics and keeper groups, which the HTTP API and the commands share. */
public enum ManagementRequest {
  LIST_TOPICS("GET", "/api/catalogue"),
  SHOW_TOPIC("GET", "/api/catalogue/{topic}"),
  CREATE_TOPIC("PUT", "/api/catalogue/{topic}"),
  CHANGE_TOPIC("PATCH", "/api/catalogue/{topic}"),
  DELETE_TOPIC("DELETE", "/api/catalogue/{topic}"),
  CONVERT_TOPIC("POST", "/api/catalogue/{topic}/convert"),
  RESUME_TOPIC("POST", "/api/catalogue/{topic}/resume"),
  LIST_GROUPS("GET", "/api/group"),
  FOUND_GROUP("POST", "/api/group/found"),
  ADD_KEEPERS("POST", "/api/group/add"),
  REPLACE_KEEPER("POST", "/api/group/replace"),
  REMOVE_KEEPERS("POST", "/api/group/remove"),
  PREFER_DATA_CENTRE("POST", "/api/group/prefer");

  final String method;
  final String path;

  ManagementRequest(String method, String path) {
    this.method = method;
    this.path = path;
  }

  /**
   * Showing a topic needs the admin token, because keepers reveal access lists only to managers.
   */
  HttpRoute.Scope scope() {
    return this == LIST_TOPICS || this == LIST_GROUPS
        ? HttpRoute.Scope.READ
        : HttpRoute.Scope.ADMIN;
  }

  List<String> parameters() {
    return switch (this) {
      case LIST_TOPICS, SHOW_TOPIC -> List.of();
      case CREATE_TOPIC -> TopicFormat.PARAMETERS;
      case CHANGE_TOPIC ->
          Stream.concat(TopicFormat.PARAMETERS.stream(), Stream.of("force")).toList();
      case RESUME_TOPIC -> List.of("site");
      case DELETE_TOPIC -> List.of("dryRun", "site");
      case CONVERT_TOPIC -> List.of("force");
      case LIST_GROUPS -> List.of("via");
      case FOUND_GROUP -> List.of("keeper", "prefer");
      case ADD_KEEPERS, REMOVE_KEEPERS -> List.of("keeper", "via");
      case REPLACE_KEEPER -> List.of("old", "new", "via");
      case PREFER_DATA_CENTRE -> List.of("dataCentre", "via");
    };
  }
}
